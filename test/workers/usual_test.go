package workers_test

import "fmt"

// usualTasks creates two networks, and returns the flags of a service as people write them: 15 variables, 6 labels, both networks, a mount
// and a health check. Its tasks are about six times as large as those of a service without any.
func (f *fleet) usualTasks() (flags []string) {
	f.t.Helper()
	for i, network := range []string{"frontend", "backend"} {
		f.change("network", "create", "--subnet", fmt.Sprintf("10.%d.0.0/14", 64+4*i), network)
		flags = append(flags, "--network", network)
	}
	for i := range 15 {
		flags = append(flags, "--env", fmt.Sprintf("APP_SETTING_%02d=a-value-of-usual-size", i))
	}
	for i := range 6 {
		flags = append(flags, "--label", fmt.Sprintf("com.example.app.label-%d=a-value-of-usual-size", i))
	}
	return append(flags, "--mount", "type=bind,source=/srv/app/data,target=/var/lib/app",
		"--health-cmd", "curl --fail http://localhost:8080/health", "--health-interval", "10s")
}

// createApp creates the service with a number.
func (f *fleet) createApp(number, replicas int, flags []string) {
	f.t.Helper()
	args := []string{"service", "create", "--detach", "--name", fmt.Sprint("app", number), "--replicas", fmt.Sprint(replicas)}
	f.change(append(append(args, flags...), "app:1")...)
}

// taskBytes returns the encoded size of one of the tasks.
func (f *fleet) taskBytes() int {
	f.t.Helper()
	for t, err := range f.Client().Tasks(f.t.Context(), nil) {
		if err != nil {
			f.t.Fatal(err)
		}
		return t.Size()
	}
	f.t.Fatal("there is no task")
	return 0
}
