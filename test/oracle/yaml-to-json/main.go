// Converts YAML to JSON as kubectl does. The input is a JSON list of documents, and the output has one line for each.
// Run it in the module etcd-3.7, which pins the YAML library.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"

	"sigs.k8s.io/yaml"
)

func main() {
	var documents []string
	if err := json.NewDecoder(os.Stdin).Decode(&documents); err != nil {
		log.Fatal(err)
	}
	for _, document := range documents {
		converted, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			converted, _ = json.Marshal(map[string]string{"error": err.Error()})
		}
		fmt.Printf("%s\n", converted)
	}
}
