package httpapi

// Limits that tests reach.
const (
	MaxBody     = maxBody
	MaxHeld     = maxHeld
	MaxStalled  = maxHeld/stallBytes + maxStarters
	MaxWatches  = maxWatches
	CallTimeout = callTimeout
	SendTimeout = sendTimeout

	MaxDiscarded   = maxDiscarded
	DiscardTimeout = discardTimeout
	DiscardPause   = discardPause
)

// Endpoints returns the parameters in the query of each route, such as "GET /v1/resources/{kind}".
func Endpoints() map[string][]string {
	all := map[string][]string{}
	for _, r := range routes() {
		all[r.method+" "+r.path] = r.parameters
	}
	return all
}
