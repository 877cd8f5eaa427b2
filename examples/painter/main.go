// Command painter is a complete control plane in one process. It runs three managers, keeps widgets in them, and lets a controller paint
// each widget. Then it stops the leading manager, and shows that the controller continues.
//
// With the addresses of managers as arguments, it uses that cluster instead, and leaves the widget door there:
//
//	ctl cluster client-cert --write-kind widget --write-kind leader/painter painter
//	painter -cert painter.pem 10.0.0.1:2377
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/manager"
)

// Widget is our own type. Users set its color, and the controller reports which color it has painted.
type Widget struct {
	Color   string `json:"color"`
	Painted string `json:"-" holdfast:"status"`
}

func main() {
	certificate := flag.String("cert", "", "the `file` with the client certificate for the managers in the arguments")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if flag.NArg() == 0 && *certificate == "" {
		paintInOwnCluster(ctx)
		return
	}
	c := must(client.New(client.Options{Endpoints: flag.Args(), CertificateFile: *certificate}))
	paint(ctx, c, func() {})
	check(c.Close())
}

// paintInOwnCluster starts three managers, and stops the leading one while the controller runs.
func paintInOwnCluster(ctx context.Context) {
	dir := must(os.MkdirTemp("", "painter"))
	defer func() { check(os.RemoveAll(dir)) }()

	// Init founds the cluster, once. With NoNewCluster, a manager that has lost its directory does not found a second one.
	token := must(manager.Init(filepath.Join(dir, "a"), "127.0.0.1:0", "a")).Tokens.Manager
	quiet := slog.New(slog.DiscardHandler)
	managers := map[string]*manager.Running{}
	var endpoints []string
	for _, name := range []string{"a", "b", "c"} {
		cfg := manager.Config{StateDir: filepath.Join(dir, name), Hostname: name, NoNewCluster: true, Logger: quiet}
		if name != "a" {
			cfg.Join, cfg.Token = managers["a"].Remote, token
		}
		managers[name] = must(manager.Start(ctx, cfg))
		endpoints = append(endpoints, "unix://"+managers[name].Control)
	}
	c := must(client.New(client.Options{Endpoints: endpoints}))
	paint(ctx, c, func() {
		for _, m := range must(c.Cluster().Members(ctx, &holdfast.MembersRequest{})).Members {
			if m.Leader {
				fmt.Println("stopping the leading manager")
				check(managers[m.Hostname].Stop())
			}
		}
	})
	check(c.Close())
	for _, m := range managers {
		check(m.Stop())
	}
}

// paint runs the controller, and gives a widget two colors. It calls between after the first one.
func paint(ctx context.Context, c *client.Client, between func()) {
	widgets := must(typed.Open[Widget](ctx, c, "widget"))

	// Any number of processes can run the controller. One of them leads, and the cluster refuses the writes of all others.
	controlling, stopController := context.WithCancel(ctx)
	stopped := make(chan error)
	go func() { stopped <- typed.Lead(controlling, c, "painter", 15*time.Second, painter(widgets)) }()

	check(widgets.Create(client.WithMessage(ctx, "new"), typed.Item[Widget]{Name: "door", Value: Widget{Color: "red"}}))
	awaitPaint(ctx, widgets, "red")

	between()
	check(widgets.Update(client.WithMessage(ctx, "sold"), "door", func(w *typed.Item[Widget]) error {
		w.Value.Color = "blue"
		return nil
	}))
	awaitPaint(ctx, widgets, "blue")

	for _, v := range must(client.Collect(widgets.History(ctx, "door"))) {
		fmt.Printf("generation %d: %s, color %q, painted %q (%s)\n", v.Generation, v.Action, v.Value.Color, v.Value.Painted, v.Message)
	}
	stopController()
	if err := <-stopped; !errors.Is(err, context.Canceled) {
		log.Print(err)
	}
}

// painter returns the controller. Reconcile calls its function after each change of a widget, and again after a failure.
func painter(widgets *typed.Table[Widget]) func(context.Context) error {
	return func(ctx context.Context) error {
		cache, err := widgets.Cache(ctx)
		if err != nil {
			return err
		}
		return cache.Reconcile(ctx, func(ctx context.Context, name string) error {
			if w, err := cache.Get(name); err != nil || w.Value.Painted == w.Value.Color {
				return nil //nolint:nilerr // a widget that was deleted needs no paint
			}
			return widgets.Update(client.WithMessage(ctx, "painted"), name, func(w *typed.Item[Widget]) error {
				w.Value.Painted = w.Value.Color
				return nil
			})
		})
	}
}

func awaitPaint(ctx context.Context, widgets *typed.Table[Widget], color string) {
	for change, err := range widgets.Watch(ctx, "", 0) {
		check(err)
		if change.Value.Painted == color {
			fmt.Println(change.Name, "is", color)
			return
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
