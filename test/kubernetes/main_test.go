package kubernetes

import (
	"fmt"
	"os"
	"testing"

	"holdfast/test/testcluster"
)

// moduleDir is the folder of this module, as the tests see it.
const moduleDir = "test/kubernetes"

func TestMain(m *testing.M) {
	// testcluster builds the programs from the module of the working folder, which has to be the product's.
	if err := os.Chdir("../.."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(testcluster.Run(m))
}
