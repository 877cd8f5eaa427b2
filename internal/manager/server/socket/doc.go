// Package socket serves the control socket: the unix socket through which local users reach the manager.
//
//	l, err := socket.Listen(path)
//	creds, err := socket.NewCredentials()
//	grpc.NewServer(grpc.Creds(creds)).Serve(l)
//
// Clients may speak plain HTTP/2 or, as SwarmKit's tools do, TLS. In a handler, the AuthInfo of the call's peer is a
// Peer, which names the user.
package socket
