// Package olderclient keeps the stored fields that a client does not know, when it sends back a whole spec or object. The client may be
// of an earlier release, or of SwarmKit. It also says where such a client expects another result of a rollback.
package olderclient
