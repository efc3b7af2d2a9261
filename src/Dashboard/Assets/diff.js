import { h } from './dom.js';
import { count, text } from './format.js';

const context = 3;
const maxCells = 4_000_000;

const signed = (sign, lines) => lines.map(line => [sign, line]);

/** Returns [sign, line] pairs. */
function compare(before, after) {
    let start = 0;
    let end = 0;
    const shorter = Math.min(before.length, after.length);
    while (start < shorter && before[start] === after[start]) start++;
    while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end++;
    const a = before.slice(start, before.length - end);
    const b = after.slice(start, after.length - end);
    const middle = (a.length + 1) * (b.length + 1) > maxCells ? divide(a, b) : align(a, b);
    return signed(' ', before.slice(0, start)).concat(middle, signed(' ', before.slice(before.length - end)));
}

/** Splits texts that are too large for a table of common subsequences at a line that each has once. Without one, all lines count as replaced. */
function divide(a, b) {
    const [inA, inB] = [a, b].map(lines => lines.reduce((places, line, i) => places.set(line, places.has(line) ? -1 : i), new Map()));
    const unique = a.filter(line => inA.get(line) >= 0 && inB.get(line) >= 0);
    if (unique.length === 0) return signed('-', a).concat(signed('+', b));
    const [i, j] = [inA, inB].map(places => places.get(unique[unique.length >> 1]));
    return compare(a.slice(0, i), b.slice(0, j)).concat(compare(a.slice(i), b.slice(j)));
}

function align(a, b) {
    const width = b.length + 1;
    const common = new Uint16Array((a.length + 1) * width);
    for (let i = a.length - 1; i >= 0; i--) {
        for (let j = b.length - 1; j >= 0; j--) {
            const at = i * width + j;
            common[at] = a[i] === b[j] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
        }
    }
    const lines = [];
    for (let i = 0, j = 0; i < a.length || j < b.length;) {
        const isCommon = i < a.length && a[i] === b[j];
        const isRemoved = !isCommon && i < a.length && (j === b.length || common[(i + 1) * width + j] >= common[i * width + j + 1]);
        lines.push(isCommon ? [' ', a[i]] : isRemoved ? ['-', a[i]] : ['+', b[j]]);
        if (isCommon || isRemoved) i++;
        if (!isRemoved) j++;
    }
    return lines;
}

/** A text area reports every line break as \n. This gives each line of its text the ending that the line had in the original. */
export function withLineEndings(original, edited) {
    if (!original.includes('\r')) return edited;
    const endings = original.match(/\r\n?|\n/g);
    const usual = endings.every(ending => ending === '\r\n') ? '\r\n' : '\n';
    const parts = [];
    let replaced = 0;
    let next = 0;
    for (const [sign, line] of compare(original.split(/\r\n?|\n/), edited.split('\n'))) {
        if (sign === '-') {
            next++;
            continue;
        }
        if (sign === ' ') replaced = next++;

        // A changed line takes the ending of the line that it replaces. After a lone \r, an empty line's \n would join that break.
        const ending = (replaced < next ? endings[replaced++] : null) ?? usual;
        parts.push(line, line === '' && ending === '\n' && parts.at(-1) === '\r' ? '\r\n' : ending);
    }
    return parts.slice(0, -1).join('');
}

/** Shows the changed lines between two texts with their context. Null means that the znode does not exist. */
export function diff(before, after) {
    // A carriage return gets a marker only where the line endings are mixed or change.
    const separator = [before, after].some(value => /(?<!\r)\n/.test(value ?? '')) ? '\n' : '\r\n';
    const lines = compare(before?.split(separator) ?? [], after?.split(separator) ?? []);
    const view = h('div', { class: 'diff', tabindex: 0, role: 'group', 'aria-label': 'Changes' });
    let hidden = 0;
    const closeGap = () => {
        if (hidden > 0) view.append(h('div', { class: 'gap' }, count(hidden, 'unchanged line')));
        hidden = 0;
    };
    lines.forEach(([sign, line], i) => {
        if (lines.slice(Math.max(0, i - context), i + context + 1).every(([near]) => near === ' ')) {
            hidden++;
            return;
        }
        closeGap();
        view.append(h({ '+': 'ins', '-': 'del', ' ': 'div' }[sign], { 'data-sign': sign }, text(line, Infinity)));
    });
    closeGap();
    return view;
}
