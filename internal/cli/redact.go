package cli

import "regexp"

// withoutKeys hides the private keys in a message. An argument that was meant as the name of a file can end up in any error, such as
// one about an unknown flag or command. Everything after the beginning of a PEM key is hidden, since it may have been cut or quoted.
func withoutKeys(text string) string {
	keys := regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY.*|AGE-SECRET-KEY-\w+`)
	return keys.ReplaceAllString(text, "(a private key)")
}
