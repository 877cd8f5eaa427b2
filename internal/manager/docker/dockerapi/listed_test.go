package dockerapi

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestListedCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c listedCache
		used, unused, late := listedKey{form: "used"}, listedKey{form: "unused"}, listedKey{form: "late"}
		c.put(used, &listed{})
		c.put(unused, &listed{json: make([]byte, maxListedBytes)})
		if c.put(late, &listed{}); c.get(late) != nil {
			t.Error("a full cache took another object")
		}
		for range 5 {
			if time.Sleep(listedPeriod * 2 / 3); c.get(used) == nil {
				t.Fatal("an object that is in use was forgotten")
			}
		}
		if c.get(unused) != nil {
			t.Error("an object that is in no list was kept")
		}
		if time.Sleep(3 * listedPeriod); c.get(used) != nil || c.aging {
			t.Error("an idle cache keeps an object or its timer")
		}
	})
}
