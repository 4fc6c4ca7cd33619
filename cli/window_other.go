//go:build !windows

package cli

import "os"

func enableANSIEscapes(*os.File) {}

// isDoubleClicked is for Windows: other systems open no terminal for a program that is double-clicked.
func isDoubleClicked() bool { return false }

func keepWindowOpen() {}
