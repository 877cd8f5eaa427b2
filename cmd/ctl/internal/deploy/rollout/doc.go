// Package rollout waits until services run as their specs say, shows how far they are, and says why if they do not.
//
//	w := &rollout.Wait{}
//	w.AddFlag(cmd.Flags()) // --detach and --wait-timeout
//	cmd.RunE = w.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
//		…
//		w.For(service.ID)
//		return nil
//	})
//
// A replicated service runs as it should when the wanted number of tasks with its present spec run, and no others are wanted. A global
// service has such a task on each node that gets new ones. The tasks must then stay up for a moment, so that a container that ends at once is
// noticed.
package rollout
