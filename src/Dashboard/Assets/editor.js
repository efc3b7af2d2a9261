// The dialogs that change znodes. They are outside the live content, so an update never touches an edit in progress.
import { readLoaded, write } from './api.js';
import { diff } from './diff.js';
import { h, update } from './dom.js';
import { child, text } from './format.js';
import { button, muted, toast } from './widgets.js';

const readValue = path => readLoaded('value', { path });

const note = (tone, message) => h('p', { class: `note ${tone}` }, text(message, 1000));

function openDialog(title, path, ...content) {
    const dialog = h('dialog', { 'aria-labelledby': 'dialog-title', onclose: () => dialog.remove() },
        h('h2', { id: 'dialog-title' }, title, ' ', h('code', null, text(path))), content);
    document.body.append(dialog);
    dialog.showModal();
    return dialog;
}

function finish(dialog, message) {
    dialog.close();
    toast(message);
    dispatchEvent(new Event('written'));
}

export async function edit(path) {
    try {
        const { value } = await readValue(path);
        if (!value) toast('The znode no longer exists, or the dashboard may not read it.');
        else if (value.text == null) toast('The value is not text, so you cannot edit it here.');
        else if (!document.querySelector('dialog')) new Editor(path, value);
    } catch (error) {
        toast(error.message);
    }
}

/** Creates a znode under a parent. In a configuration key, a colon separates segments. */
export const create = (parent, isKey) => new Editor(parent, null, isKey);

export function remove(path, value, onDeleted) {
    const notes = h('div', { role: 'alert' });
    const confirm = () => write('delete', { path, version: value.version, created: value.created }).then(
        () => {
            finish(dialog, 'Deleted.');
            onDeleted();
        },
        error => update(notes, note('bad', error.message)));
    const cancel = button('Cancel', () => dialog.close());
    const dialog = openDialog('Delete', path,
        h('p', null, 'You cannot undo this.'),
        value.isEphemeral && note('warn', 'This znode is ephemeral. If it holds a lock, its owner may keep working while another client acquires the lock.'),
        value.text && diff(value.text, null), notes,
        h('footer', null, cancel, button('Delete', confirm, 'danger')));
    cancel.focus();
}

class Editor {
    #path;
    #base;
    #isKey;
    #dialog;
    #timer;
    #latestCheck = 0;
    #isSaving = false;
    #name = h('input', { type: 'text', spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off' });
    #text = h('textarea', { spellcheck: 'false', autocapitalize: 'off', dir: 'ltr' });
    #form = h('div');
    #review = h('div', { hidden: true });
    #notes = h('div', { role: 'alert' });
    #footer = h('footer');
    #untouched;

    /** `base` is the value that the edit starts from, or null for a new znode under `path`. */
    constructor(path, base, isKey) {
        [this.#path, this.#base, this.#isKey] = [path, base, isKey];
        this.#text.value = base?.text ?? '';
        this.#untouched = this.#text.value;
        this.#text.rows = Math.min(18, Math.max(4, this.#untouched.split('\n').length + 1));
        if (!base) this.#form.append(h('label', null, isKey ? 'Key' : 'Name', this.#name));
        this.#form.append(h('label', null, 'Value', this.#text));
        this.#form.oninput = () => {
            clearTimeout(this.#timer);
            this.#timer = setTimeout(() => this.#target() && this.#check(), 300);
        };
        this.#dialog = openDialog(base ? 'Edit' : 'Add under', path, this.#form, this.#review, this.#notes, this.#footer);
        this.#dialog.oncancel = event => {
            if (this.#text.value === this.#untouched) return;
            event.preventDefault();
            update(this.#notes, note('warn', 'You have unsaved changes. Choose Cancel to discard them.'));
        };
        this.#showForm();
    }

    #target() {
        const name = this.#name.value.trim();
        return this.#base ? this.#path : name && child(this.#path, this.#isKey ? name.replaceAll(':', '/') : name);
    }

    #change() {
        // A text area reports every line break as \n.
        const original = this.#base?.text ?? '';
        const usesCrLf = original.includes('\r\n') && !/(?<!\r)\n/.test(original);
        const value = usesCrLf ? this.#text.value.replaceAll('\n', '\r\n') : this.#text.value;
        return { path: this.#target(), text: value, version: this.#base?.version, created: this.#base?.created };
    }

    #show(isReview, ...buttons) {
        this.#form.hidden = isReview;
        this.#review.hidden = !isReview;
        this.#footer.replaceChildren(
            muted(this.#base ? `Version ${this.#base.version} · ${this.#base.format}` : ''), button('Cancel', () => this.#dialog.close()), ...buttons);
    }

    #showForm() {
        this.#show(false, button('Review changes', () => this.#startReview(), 'primary'));
        (this.#base ? this.#text : this.#name).focus();
    }

    async #check() {
        clearTimeout(this.#timer);
        const check = ++this.#latestCheck;
        const result = await write('check', this.#change()).catch(error => ({ error: error.message, warnings: [] }));
        if (check !== this.#latestCheck) return false;
        update(this.#notes, result.error && note('bad', result.error), result.warnings.map(warning => note('warn', warning)));
        return !result.error;
    }

    async #startReview() {
        const change = this.#change();
        if (!change.path) update(this.#notes, note('bad', `Enter a ${this.#isKey ? 'key' : 'name'}.`));
        else if (change.text === this.#base?.text) update(this.#notes, note('warn', 'The value is unchanged.'));
        else if (await this.#check()) this.#showReview();
    }

    #showReview() {
        const change = this.#change();
        const intro = this.#base ? 'Review the changes before you save them.' : ['This creates ', h('code', null, text(change.path)), '.'];
        this.#review.replaceChildren(h('p', null, intro), diff(this.#base?.text, change.text));
        this.#show(true, button('Back', () => this.#showForm()), button('Save', () => this.#save(change), 'primary'));
        this.#review.lastChild.focus();
    }

    async #save(change) {
        if (this.#isSaving) return;
        this.#isSaving = true;
        try {
            await write('save', change);
            finish(this.#dialog, 'Saved.');
        } catch (error) {
            const isRebased = error.status === 409 && this.#base && await this.#rebase();
            update(this.#notes, note('bad', error.message),
                isRebased && note('warn', 'The comparison now starts from the current value. Save again to replace it.'));
        } finally {
            this.#isSaving = false;
        }
    }

    async #rebase() {
        const latest = await readValue(this.#path).catch(() => null);
        if (latest?.value?.text == null) return false;
        this.#base = latest.value;
        this.#showReview();
        return true;
    }
}
