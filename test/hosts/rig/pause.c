// Holds the namespaces of a pod, like the pause image of Kubernetes.
#include <signal.h>
#include <unistd.h>

int main(void) {
  signal(SIGTERM, _exit);
  for (;;) pause();
}
