package connection

import (
	"context"
	"net"
	"net/http"
)

// EngineWriteBuffer holds one chunk of a request's body with its framing. Package http sends 32 KiB at a time, and would otherwise make
// three writes of each chunk.
const EngineWriteBuffer = 33 << 10

// ToEngine returns a transport that sends every request to the socket of a Docker Engine, whatever its URL's host is. It keeps no
// connection open, so it needs no closing. It asks for no compression, so that an answer can be passed on as it is.
func ToEngine(path string) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", path)
		},
		DisableKeepAlives: true, DisableCompression: true, WriteBufferSize: EngineWriteBuffer,
	}
}
