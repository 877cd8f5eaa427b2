package listen

import (
	"testing"

	"holdfast/internal/host/settings"
)

// A manager keeps the address that it has had on the cluster's network, as long as its machine has that address.
func TestAdvertisedIn(t *testing.T) {
	usual, noRoute := Advertised(":2378")
	for _, c := range []struct{ name, remembered, listen, join, want string }{
		{"a remembered address", "127.0.0.1", ":2378", "", "127.0.0.1:2378"},
		{"an address that the machine has lost", "192.0.2.7", ":2378", "", usual},
		{"a listener with an address", "127.0.0.1", "127.0.0.2:2378", "", "127.0.0.2:2378"},
		{"joining through the loopback interface", "", ":2378", "127.0.0.1:2377", usual},
	} {
		dir := t.TempDir()
		if err := settings.Update(dir, settings.Values{settings.DetectedHost: c.remembered}); err != nil {
			t.Fatal(err)
		}
		// On a machine without a default route, the usual address is an error.
		if got, err := AdvertisedIn(dir, c.listen, c.join); got != c.want || err != nil && noRoute == nil {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}
