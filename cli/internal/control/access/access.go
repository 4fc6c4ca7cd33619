// Package access decides who may use the control API, and opens the listeners for it.
//
// Commands use a socket in the data directory that only the peer's user can open, or a loopback port with a secret where
// there can be no socket: see ListenControl and DialControl. Browsers and other programs use TCP, where they need the
// API's token or a session: see ListenTCP, GuardTCP and Sessions.
//
// Begin reading at guard.checkRequest. The operations of the API are in package control.
package access

// Paths of the API for which the guard or the sessions have a rule of their own.
const (
	PathFile   = "/api/v1/file"
	PathEvents = "/api/v1/events"
	PathQR     = "/api/v1/qr"
	PathLogin  = "/api/v1/login"
	PathLogout = "/api/v1/logout"
)
