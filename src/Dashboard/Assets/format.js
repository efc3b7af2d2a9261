import { h } from './dom.js';

// Control and formatting characters are invisible, or reorder the text around them. Joiners are kept: emoji and many scripts need them.
const invisible = /((?![\t\u200c\u200d])[\p{Cc}\p{Cf}\u2028\u2029])/u;
const invisibleInBlock = /((?!\r?\n|[\t\u200c\u200d])[\p{Cc}\p{Cf}\u2028\u2029])/u;

// In a name, only a single ordinary space between two words is obvious.
const invisibleInName = /((?![\u200c\u200d ])[\p{Cc}\p{Cf}\p{Z}]|(?<=^|[/: ]) | (?=$|[/: ]))/u;
const maxMarkers = 500;

const codePoint = character => character === ' ' ? '␣' : `U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}`;

function marked(value, pattern) {
    const parts = value.split(pattern);
    if (parts.length > 2 * maxMarkers) return parts.map((part, i) => i % 2 ? `‹${codePoint(part)}›` : part).join('');
    return parts.map((part, i) => i % 2 ? h('span', { class: 'control' }, codePoint(part)) : part);
}

/** Shows stored text on one logical line, isolated from the direction of the text around it. */
export function text(value, limit = 200, pattern = invisible) {
    const shown = value.length > limit ? `${value.slice(0, limit).toWellFormed()}…` : value;
    return h('bdi', { dir: 'ltr' }, marked(shown, pattern));
}

/** Shows a name, a path or a key, with markers for the spaces that are easy to miss. */
export const exact = (value, limit) => text(value, limit, invisibleInName);

/** Shows a stored value with its line breaks. */
export const block = (value, style) => h('pre', { class: `value ${style}`, tabindex: 0 }, marked(value, invisibleInBlock));

export const number = value => value == null ? '–' : value.toLocaleString('en-US', { maximumFractionDigits: 2 });

export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;

export function size(bytes) {
    if (bytes < 1024) return `${bytes} B`;
    return bytes < 1024 ** 2 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
}

/** Data that is older than this is not live. */
export const staleAfter = 5000;

let clockOffset = 0;

/** Ages use the application's clock, which is closer to the servers' clocks than the viewer's is. */
export function setClock(now) {
    clockOffset = now - Date.now();
}

export function duration(milliseconds) {
    const seconds = Math.max(0, Math.floor(milliseconds / 1000));
    if (seconds < 60) return `${seconds} s`;
    if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
    if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ${Math.floor(seconds / 60) % 60} min`;
    return `${Math.floor(seconds / 86400)} d ${Math.floor(seconds / 3600) % 24} h`;
}

export function age(time, suffix = '') {
    if (!(time > 0)) return '–';
    const date = new Date(time);
    return h('time', { datetime: date.toISOString(), title: date.toLocaleString() }, duration(Date.now() + clockOffset - time) + suffix);
}

export const child = (parent, name) => `${parent === '/' ? '' : parent}/${name}`;
