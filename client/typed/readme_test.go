package typed_test

import (
	"fmt"

	"holdfast/client"
	"holdfast/client/typed"
)

type Widget struct{ Color string }

// The README shows this example.
func ExampleTable_History() {
	ctx, c, _, stop := start()
	defer stop()
	check := ok

	widgets, err := typed.Open[Widget](ctx, c, "widget")
	check(err)
	check(widgets.Put(ctx, typed.Item[Widget]{Name: "door", Value: Widget{Color: "red"}}))
	check(widgets.Update(client.WithMessage(ctx, "sold"), "door", func(w *typed.Item[Widget]) error {
		w.Value.Color = "blue" // can run more than once
		return nil
	}))
	for v, err := range widgets.History(ctx, "door") {
		fmt.Println(v.Value.Color, v.Message, err)
	}
	// Output:
	// red  <nil>
	// blue sold <nil>
}
