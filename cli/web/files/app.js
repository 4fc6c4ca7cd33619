// Starts the web interface, and passes the events of the peer to the modules that show them.

import * as activity from './activity.js'
import * as uploads from './activity-uploads.js'
import * as answers from './answers.js'
import { one } from './api.js'
import * as asked from './asked.js'
import * as crowds from './crowds.js'
import { clearNeighbors, expectNeighbors, updateNeighbor } from './devices.js'
import { $, alarm, setText, soon } from './dom.js'
import * as doors from './doors.js'
import { follow } from './events.js'
import * as files from './files.js'
import * as find from './find.js'
import * as followed from './followed.js'
import * as groups from './groups.js'
import { handOver } from './handover.js'
import { here, loadHere } from './here.js'
import * as inbox from './inbox.js'
import * as inView from './inview.js'
import { t } from './lang.js'
import * as library from './library.js'
import * as links from './links.js'
import * as names from './names.js'
import * as nearby from './nearby.js'
import * as offers from './offers.js'
import * as people from './people.js'
import * as places from './places.js'
import { closeEndedQR } from './qr.js'
import * as questions from './questions.js'
import * as reach from './reach.js'
import * as receive from './receive.js'
import * as send from './send.js'
import * as settings from './settings.js'
import * as shares from './shares.js'
import * as sharing from './sharing.js'
import * as status from './status.js'
import * as synced from './synced.js'
import * as syncing from './syncing.js'
import * as transfers from './transfers.js'

async function start() {
  for (const part of [send, receive, inView, nearby, find, activity, asked, inbox, sharing, shares, links, syncing, groups, people, names, settings, answers, status, files]) part.start()
  links.onChange(shares.redraw)
  uploads.onChange(shares.redraw)
  crowds.onChange(shares.redraw)
  names.onChange(drawPeople)
  places.onChange(questions.draw)
  transfers.onSearch(find.searchFor)
  files.startDrop((dropped, target) => {
    if (places.isShown('shares')) return sharing.take(dropped)
    places.go('send')
    return send.takeDrop(dropped, target)
  })
  await handOver() // before a view shows the settings
  places.start({
    send: [send.drawDevices, nearby.draw, library.shown, names.load, activity.load],
    shares: [library.shown, names.load, uploads.load],
    synced: [syncing.shown],
    groups: [library.shown, groups.shown],
    people: [names.load, people.shown],
    settings: [settings.shown, answers.shown, status.shown],
  })
  await meetPeer() // rows need the names of contacts and the folder
  syncing.shown()
  activity.draw()
  listen()
  await doors.start()
}

// meetPeer loads what may change when the peer restarts.
const meetPeer = () => Promise.all([loadHere(), names.load()]).catch(alarm)

const drawPeople = soon(() => {
  people.draw()
  send.drawDevices()
  nearby.draw()
  sharing.drawAudience()
})

const neighborsWaitMax = 5000 // ms; a neighbor that leaves meanwhile has no event

/** awaitNeighbors forgets the neighbors, which the peer reports one by one after a page has connected. */
function awaitNeighbors() {
  const expect = count => {
    expectNeighbors(count)
    drawPeople()
  }
  clearNeighbors()
  drawPeople()
  one('status').then(now => expect(now.neighbors ?? 0), () => {}) // a stopped peer has its own notice
  setTimeout(expect, neighborsWaitMax, 0)
}

// reloadChoices shows what another tab or a command has changed.
function reloadChoices() {
  meetPeer()
  if (places.isShown('settings')) settings.shown().catch(alarm)
}

let choices // the digest of the settings and contacts
let version // of the peer that served this page
let stopped // timer; runs while the peer is unreachable

function showOffline(is) {
  document.body.classList.toggle('off', is)
  $('stopped').hidden = !is
  if (is) scrollTo(0, 0)
}

function listen() {
  follow({
    line(on) {
      clearTimeout(stopped)
      if (on) {
        if (!$('stopped').hidden) $('alarm').textContent = '' // the message that the peer does not respond
        showOffline(false)
      } else if ($('stopped').hidden) stopped = setTimeout(() => showOffline(true), 1500) // don't report a short restart
      $('line').classList.toggle('on', on)
      setText($('line'), on ? t.running : t.notReached)
    },
    hello(now) {
      here.id = now.peer_id
      if (version && version !== now.version && !files.isBusy()) location.reload() // the new version also has a new web interface
      if (version) meetPeer().then(places.refresh)
      version ??= now.version
      doors.reportPresence()
      awaitNeighbors()
    },
    transfers(now) {
      transfers.update(now)
      crowds.update(now)
      offers.moving(now)
      inbox.moving(now)
    },
    shares() {
      library.changed()
      reach.changed()
    },
    choices(now) {
      if (choices && choices !== now.digest) reloadChoices()
      choices = now.digest
    },
    neighbor(now) {
      updateNeighbor(now)
      drawPeople()
    },
    groups: groups.update,
    pins: groups.pinsNow,
    follow: followed.update,
    sync: synced.update,
    activity: activity.update,
    links: links.update,
    offers(now) {
      offers.update(now)
      asked.update(now)
      closeEndedQR()
    },
    inbox(now) {
      inbox.update(now)
      transfers.updateOffers(now)
    },
  })
}

start().catch(alarm)
