import assert from 'node:assert/strict'
import { test } from 'node:test'
import { utf8ToBytes } from '@noble/hashes/utils.js'
import { dataProtocol, download } from './data.js'
import { giveFiles, giving, hashFile } from './give.js'
import { ask, followOffer, offerProtocol, readLine, takeOffer, tellOffer } from './offer.js'
import { Peer, pattern, vectors } from './testing.js'
import { GROUP } from './tree.js'

test('files are hashed like in the examples', async () => {
  for (const { size, id } of vectors('hash-tree').contents) {
    const progress = []
    assert.equal((await hashFile(new Blob([pattern(size)]), { onProgress: n => progress.push(n) })).id, id, `${size} bytes`)
    assert.equal(progress.reduce((a, b) => a + b, 0), size)
  }
})

// A computer that answers each offer with `answer`, and the way back to the page.
function computer (answer = { state: 'accepted' }) {
  const offers = []
  const remote = new Peer({
    [offerProtocol]: async stream => {
      const asked = JSON.parse(await stream.line(96 * 1024))
      offers.push(asked.offer ?? asked)
      await stream.send(utf8ToBytes(JSON.stringify(asked.offer ? answer : { end: true }) + '\n'))
      remote.dispatchEvent(new Event('asked'))
    }
  })
  const asked = new Promise(resolve => remote.addEventListener('asked', resolve, { once: true }))
  const serve = id => Object.fromEntries(Object.entries(giving.protocols).map(([name, fn]) => [name, stream => fn(stream, id)]))
  return { remote, offers, asked, page: new Peer(serve('remote')), stranger: new Peer(serve('stranger')) }
}

const file = (size, name) => new File([pattern(size)], name)

test('a computer downloads the files of a page', async () => {
  const { remote, offers, asked, page, stranger } = computer()
  const [prepared, sent] = [[], []]
  const given = giveFiles(remote, [file(2 * GROUP + 5, 'a.bin'), file(3, 'b/\u202ec')], {
    alias: 'phone', text: 'look', onPrepare: n => prepared.push(n), onProgress: n => sent.push(n)
  })
  await asked
  const [{ id, items, ...head }] = offers
  const total = 2 * GROUP + 8
  assert.deepEqual(head, { alias: 'phone', text: 'look', life_s: 86400, count: 2, size: total })
  assert.deepEqual(items.map(i => i.name), ['a.bin', 'b__c'])
  assert.equal(prepared.at(-1), total)

  await assert.rejects(takeOffer(stranger, { id }), { code: 'ended' })
  await assert.rejects(takeOffer(page, { id: 'other' }), { code: 'ended' })
  const taken = await takeOffer(page, { id })
  await assert.rejects(download(stranger, taken[0], { write () {} }), { code: 'missing' })
  const states = []
  const followed = followOffer(page, { id }, { onState: state => states.push(state) })
  for (const item of taken) {
    const got = []
    await download(page, item, { write: (at, bytes) => { got.push(bytes.slice()) } })
    assert.ok(Buffer.concat(got).equals(pattern(item.size)))
  }
  assert.equal(sent.at(-1), total)
  await tellOffer(page, id, 'delivered')
  assert.equal(await given, 'delivered')
  assert.equal(await followed, 'delivered')
  assert.equal(states[0], 'accepted')
})

test('hidden files get another name', async () => {
  const { remote, asked, offers } = computer()
  giveFiles(remote, [file(3, '.profile'), file(3, 'a.b')]).catch(() => {})
  await asked
  assert.deepEqual(offers[0].items.map(item => item.name), ['_profile', 'a.b'])
})

test('a text alone arrives with the offer', async () => {
  const { remote, offers } = computer({ state: 'delivered' })
  assert.equal(await giveFiles(remote, { text: 'https://example.org/' }), 'delivered')
  assert.equal(offers[0].text, 'https://example.org/')
  assert.equal(offers[0].count, 0)
})

test('a page that stops ends its offer', async () => {
  const { remote, offers, asked, page } = computer()
  const stop = new AbortController()
  const given = giveFiles(remote, [file(3, 'a')], { signal: stop.signal })
  await asked
  const followed = followOffer(page, offers[0])
  stop.abort(new Error('stopped'))
  await assert.rejects(given, { message: 'stopped' })
  assert.equal(await followed, 'ended')
  await assert.rejects(takeOffer(page, offers[0]), { code: 'ended' })
})

test('a refusal is an error', async () => {
  await assert.rejects(giveFiles(computer({ error: 'refused' }).remote, [file(3, 'a')]), { code: 'not-accepted' })
})

test('a lost computer gets the offer again', async () => {
  const { remote, offers, asked, page } = computer()
  const given = giveFiles(remote, [file(3, 'a')])
  await asked
  await new Promise(resolve => setImmediate(resolve))
  remote.dispatchEvent(new Event('back'))
  await new Promise(resolve => remote.addEventListener('asked', resolve, { once: true }))
  assert.equal(offers[0].id, offers[1].id)
  await tellOffer(page, offers[0].id, 'declined')
  assert.equal(await given, 'declined')
})

test('a page learns that the disk of the computer is full', async () => {
  const { remote, offers, asked, page } = computer()
  let reports = 0
  const given = giveFiles(remote, [file(3, 'a')], { onNoSpace: () => { reports++ } })
  await asked
  const { id } = offers[0]
  await ask(page, { op: 'tell', id, state: 'waiting', no_space: true }, undefined, readLine)
  await tellOffer(page, id, 'declined')
  assert.equal(await given, 'declined')
  assert.equal(reports, 1)
})
