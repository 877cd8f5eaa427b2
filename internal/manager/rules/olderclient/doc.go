// Package olderclient keeps the stored fields that a caller may not know, when it sends back a whole spec or object. Such a caller is a
// client of SwarmKit's, or does not declare a cluster format in its headers.
package olderclient
