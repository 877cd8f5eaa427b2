package display

import "testing"

func TestDidYouMean(t *testing.T) {
	known := []string{"service", "secret", "ls", "ps", "shop_web"}
	for word, want := range map[string]string{
		"sevrice": "service", "SERVICES": "service", "sec": "secret", "sl": "ls", "xs": "ls or ps", "web": "shop_web",
		"walk": "", "s": "", "": "",
	} {
		if want != "" {
			want = "did you mean " + want + "?"
		}
		if got := DidYouMean(word, known); got != want {
			t.Errorf("%q: got %q, want %q", word, got, want)
		}
	}
}
