package main

import (
	"github.com/prometheus/client_golang/prometheus"

	"holdfast/client/typed"
)

// registerStats exports the Stats of a controller. To serve them, pass the registry to promhttp.HandlerFor.
func registerStats(registry prometheus.Registerer, name string, c *typed.Controller) {
	opts := func(metric, help string) prometheus.Opts {
		return prometheus.Opts{Namespace: "controller", Name: metric, Help: help, ConstLabels: prometheus.Labels{"controller": name}}
	}
	gauge := func(metric, help string, read func() float64) {
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts(opts(metric, help)), read))
	}
	counter := func(metric, help string, read func() float64) {
		registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts(opts(metric, help)), read))
	}

	gauge("queued_items", "Items that wait for a worker.", func() float64 { return float64(c.Stats().Queued) })
	gauge("failing_items", "Items whose last call has failed.", func() float64 { return float64(c.Stats().Failing) })
	gauge("running_calls", "Calls that have not returned.", func() float64 { return float64(c.Stats().Running) })
	gauge("oldest_call_seconds", "Age of the oldest running call.", func() float64 { return c.Stats().OldestCall.Seconds() })
	counter("calls_total", "Calls that have begun.", func() float64 { return float64(c.Stats().Calls) })
	counter("failures_total", "Calls that have failed.", func() float64 { return float64(c.Stats().Failures) })
	counter("panics_total", "Panics that were recovered.", func() float64 { return float64(c.Stats().Panics) })
}
