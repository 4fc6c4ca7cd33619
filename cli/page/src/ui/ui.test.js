import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { test } from 'node:test'
import { filler, textsOf } from '../../../web/files/format.js'
import { visibleText } from '../../../web/files/visible.js'
import { newMeter } from './meter.js'
import * as store from './store.js'

Object.defineProperty(globalThis, 'navigator', { value: { languages: ['en'], userAgent: '' } })
const { t: en } = await import('./lang.js')
const { explain } = await import('./errors.js')
const { isBuiltIn } = await import('./phone.js')

const here = new URL('.', import.meta.url)

test('texts are filled by the rules of their language', () => {
  const files = '{n|0:none|one:{n} file|few:{n} few|other:{n} files}'
  for (const [lang, text, values, want] of [
    ['en', files, { n: 0 }, 'none'], ['en', files, { n: 1 }, '1 file'], ['en', files, { n: 1200 }, '1,200 files'],
    ['de', files, { n: 1200 }, '1.200 files'], ['pl', files, { n: 22 }, '22 few'], ['pl', files, { n: 5 }, '5 files'],
    ['fr', '{n|one:a|other:b}', { n: 0 }, 'a'], ['en', '{n|one:a|other:b}', { n: 0 }, 'b'], ['ru', '{n|0,1:a|other:b}', { n: 21 }, 'b'],
    ['en', 'a{b|0:|other: of {b}}', { b: '' }, 'a'], ['en', 'a{b|0:|other: of {b}}', {}, 'a'], ['en', 'a{b|0:|other: of {b}}', { b: '0' }, 'a of 0'],
    ['en', '{a|0:x|other:{b|1:y|other:z}: {}}!', { a: true, b: 1 }, 'y: {}!'],
    ['en', '{a} |one: {b}', { a: '{b}', b: '{a|other:$&}' }, '{b} |one: {a|other:$&}']
  ]) assert.equal(filler(lang)(text, values), want, `${lang} ${text}`)
  const element = { nodeType: 1 }
  assert.deepEqual(textsOf({ 'to(who, n)': '{n} to {who}' }, filler('en')).to(element, 2), ['2', ' to ', element])
})

test('each text is used', () => {
  const sources = readdirSync(here).filter(name => !/test\.js$/.test(name)).map(name => readFileSync(new URL(name, here), 'utf8')).join('\n')
  const used = new Set([...sources.matchAll(/\bt\.(\w+)/g)].map(match => match[1]))
  assert.deepEqual(Object.keys(en).filter(key => !used.has(key)), [], 'unused texts')
  assert.deepEqual([...used].filter(key => !(key in en)), [], 'missing texts')
})

test('each error of the other modules has a text', () => {
  const thrown = new Set()
  for (const folder of ['net', 'files']) {
    for (const name of readdirSync(new URL(`../${folder}/`, here)).filter(name => /\.js$/.test(name) && !/test/.test(name))) {
      const source = readFileSync(new URL(`../${folder}/${name}`, here), 'utf8')
      for (const [, code] of source.matchAll(/(?:fail|failure)\('([\w-]+)'/g)) thrown.add(code)
    }
  }
  assert.ok(thrown.size > 8, `found only ${[...thrown]}`)
  const internal = ['lost', 'closed', 'reset', 'cut', 'broken', 'bad-answer', 'cancelled'] // the page shows the general text, or none
  assert.deepEqual([...thrown].filter(code => !(code in en.errors) && !internal.includes(code)), [])
})

test('a lost connection has the text of a peer that does not answer', () => {
  for (const code of ['lost', 'closed', 'reset', 'cut', 'no-answer']) assert.equal(explain({ code }), en.errors['no-answer'])
  assert.equal(explain(new Error('unknown')), en.errors.other)
})

test('browsers inside other apps are recognized', () => {
  const android = 'Mozilla/5.0 (Linux; Android 14; Pixel 8%s) AppleWebKit/537.36 (KHTML, like Gecko) Version/4.0 Chrome/126.0.0.0 Mobile Safari/537.36'
  const iPhone = 'Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko)'
  const safari = iPhone + ' Version/17.5 Mobile/15E148 Safari/604.1'
  for (const userAgent of [android.replace('%s', '; wv'), iPhone + ' Mobile/15E148', safari + ' Instagram 300.0', safari + ' Line/14.0']) {
    assert.ok(isBuiltIn({ userAgent }), userAgent)
  }
  for (const userAgent of [android.replace('%s', ''), safari, 'Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0']) {
    assert.ok(!isBuiltIn({ userAgent }), userAgent)
  }
  assert.ok(!isBuiltIn({ userAgent: iPhone + ' Mobile/15E148', standalone: true }), 'the home screen')
})

test('texts keep the joiners between letters, and need no lookbehind', () => {
  assert.equal(visibleText('می\u200cخواهم\r\n\u200cx\u200c \u200d1 e\u0301\u200db'), 'می\u200cخواهم\n\\u{200c}x\\u{200c} \\u{200d}1 e\u0301\u200db')
  assert.equal(visibleText('👩\u200d👧 a\u200c\u200cb\u202e'), '👩\u200d👧 a\\u{200c}\\u{200c}b\\u{202e}')
  assert.doesNotMatch(readFileSync(new URL('../../../web/files/visible.js', here), 'utf8'), /\(\?<[=!]/)
})

test('the meter shows the speed of the last seconds', () => {
  let time = 0
  const meter = newMeter(() => time)
  meter.add(0)
  assert.equal(meter.speed(), undefined)
  for (; time < 20_000; time += 250) meter.add(time) // 1000 bytes per second
  assert.ok(Math.abs(meter.speed() - 1000) < 60, `${meter.speed()}`)
  time += 60_000 // nothing arrives
  assert.ok(meter.speed() < 100, `${meter.speed()}`)
  meter.reset()
  assert.equal(meter.speed(), undefined)
})

test('the page is the same receiver after a reload, for a week', () => {
  let made = 0
  const make = () => new Uint8Array(32).fill(++made)
  const first = store.secretFor('a link', make, 0)
  assert.deepEqual(store.secretFor('a link', make, 1000), first)
  assert.notDeepEqual(store.secretFor('another link', make, 1000), first)
  store.tidyLinks(8 * 86400_000)
  assert.notDeepEqual(store.secretFor('a link', make, 8 * 86400_000), first)
})

test('the name of this device is short enough for other peers', () => {
  store.setOwnName('ก'.repeat(30))
  assert.equal(store.deviceName(), 'ก'.repeat(21))
  store.setOwnName('Ann')
  assert.equal(store.deviceName(), 'Ann')
})

test('remembered computers are replaced by their ID, and can be forgotten', () => {
  const computer = { id: 'a', name: 'desk', link: 'x', secret: new Uint8Array([1, 255]) }
  store.remember(computer)
  store.remember({ ...computer, name: 'new desk' })
  assert.deepEqual(store.computers(), [{ ...computer, name: 'new desk' }])
  store.forget('a')
  assert.deepEqual(store.computers(), [])
})
