/** The used part of age-encryption. The build stores this module as text, so that other commands do not parse it. */
export { Decrypter, Encrypter } from 'age-encryption';
