// Package olderclient keeps the stored fields that a client does not know, when it sends back a whole spec or object. The client may be
// of an earlier release, or of SwarmKit.
package olderclient
