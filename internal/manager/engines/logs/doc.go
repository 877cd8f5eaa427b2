// Package logs lets clients read what containers print. Nothing is stored: the engines keep the logs, and send them when they are asked.
//
//	b := logs.NewBroker(logs.BrokerConfig{…})
//	api.RegisterLogBrokerServer(server, b)        // for the engines
//	holdfast.RegisterWorkerLogsServer(server, b)  // for the other managers
//	api.RegisterLogsServer(server, logs.New(logs.Config{Own: b, …})) // for clients
//
// An engine is connected to one manager, and the client perhaps to another one. So the Server that a client calls keeps a Relay to the
// Broker of every manager, finds out where each engine is, and asks it for its part. No leader is needed.
//
// Nothing is queued on the way: an engine sends on when the client has read. A slow client delays only its own logs, since each engine
// sends them on a stream of their own.
package logs
