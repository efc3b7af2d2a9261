// The dialog that shows which value of a key each instance uses.
import { readLoaded } from './api.js';
import { h, update } from './dom.js';
import { note, openDialog } from './editor.js';
import { text } from './format.js';
import { badge, button, muted, processLabel, table } from './widgets.js';

const tones = { stored: 'good', behind: 'warn', overridden: 'warn', 'held back': 'bad', unknown: 'warn' };

/** `key` defaults to the one that the znode at `path` stores. The viewer can enter any other key of the same root. */
export function uses(path, key) {
    const input = h('input', { type: 'text', 'aria-label': 'Key', spellcheck: 'false' });
    const result = h('div', { role: 'status' });
    const show = async item => {
        update(result, muted('Loading…'));
        try {
            const data = await readLoaded('uses', item == null ? { path } : { path, item });
            input.value = data.key;
            update(result, data.instances.length > 0
                ? table('Instances', [['Instance', 'w35'], ['State', 'w15'], ['Detail']], data.instances.map(row))
                : muted(data.key ? `No running instance reports for ${data.root}.` : 'Enter a key, such as Prices:Vat.'));
        } catch (error) {
            update(result, note('bad', error.message));
        }
    };
    input.onkeydown = event => event.key === 'Enter' && show(input.value);
    const dialog = openDialog('Instances of', path, h('label', null, 'Key', input), result,
        h('footer', null, button('Close', () => dialog.close()), button('Check', () => show(input.value))));
    show(key);
}

const row = (instance, i) => ({
    key: i,
    cells: [processLabel(instance), badge(instance.state, tones[instance.state]), text(instance.description, 600)],
});
