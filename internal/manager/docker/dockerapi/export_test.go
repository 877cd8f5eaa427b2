package dockerapi

// Patterns returns the pattern of each route.
func Patterns() (all []string) {
	for _, r := range New(Config{}).routes() {
		all = append(all, r.pattern)
	}
	return all
}
