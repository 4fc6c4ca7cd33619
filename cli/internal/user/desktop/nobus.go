//go:build windows || darwin

package desktop

import (
	"context"
	"errors"
)

// ShowViaBus fails, because this system has no D-Bus.
func ShowViaBus(context.Context, func(string) string, string) error { return errors.ErrUnsupported }

// BrowseViaBus fails, because this system has no D-Bus.
func BrowseViaBus(context.Context, func(string) string, string) error { return errors.ErrUnsupported }
