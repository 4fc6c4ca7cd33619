//go:build !windows

package console

import "os"

func followsEscapes(*os.File) bool { return true }
