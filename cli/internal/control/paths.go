package control

import (
	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
)

// Paths of the API. Requests are JSON bodies (POST, DELETE) or query parameters (GET, DELETE).
const (
	pathShares       = "/api/v1/shares"
	pathAddMany      = pathShares + "/many"
	pathAround       = pathShares + "/around"
	pathReach        = pathShares + "/reach"
	pathAudience     = pathShares + "/audience"
	pathLastAudience = pathShares + "/last-audience"
	pathEntries      = "/api/v1/entries"
	pathPeers        = "/api/v1/peers"
	pathStatus       = "/api/v1/status"
	pathNeighbors    = "/api/v1/neighbors"
	pathDoctor       = "/api/v1/doctor"
	pathFind         = "/api/v1/find"
	pathTyped        = "/api/v1/typed"
	pathNames        = "/api/v1/names"
	pathFollow       = "/api/v1/follow"
	pathSync         = "/api/v1/sync"
	pathLimits       = "/api/v1/limits"
	pathIPFS         = "/api/v1/ipfs"
	pathSettings     = "/api/v1/settings"
	pathNetwork      = "/api/v1/network"
	pathRestart      = "/api/v1/restart"
	pathQuit         = "/api/v1/quit"
	pathAnswers      = "/api/v1/answers"
	pathFolders      = "/api/v1/folders"
	pathFile         = access.PathFile
	pathShow         = "/api/v1/show"
	pathDevice       = "/api/v1/device"
	pathReplace      = "/api/v1/replace"
	pathStay         = "/api/v1/stay"
	pathConfig       = "/api/v1/config"
	pathVerify       = "/api/v1/verify"
	pathCollect      = "/api/v1/gc"
	pathEvents       = access.PathEvents
	pathLink         = "/api/v1/link"
	pathQR           = access.PathQR
	pathSessions     = "/api/v1/sessions"
	pathLogin        = access.PathLogin
	pathLogout       = access.PathLogout
	pathOpenAPI      = "/api/v1/openapi.json"
)

// eventKinds has one value of each event type that an answer may contain before its last event. The types
// that package api knows are left out.
var eventKinds = []api.Event{
	new(AddOutcome), new(Verified), new(Found), new(Staying), new(Emptied), new(FoldersChanged), new(Uploads), new(Crowds), new(Changed), new(StateChanged),
	new(ReachQuestionsNow),
	new(groups.Drained), new(groups.Copied), new(groups.Sealed), new(groups.RepeatBegun),
	new(links.ServingLink), new(offers.Offered), new(offers.Opened), new(offers.Reach), new(offers.WrongCode), new(offers.Taking), new(offers.Delivered), new(offers.Declined),
	new(jobs.Retrying),
}
