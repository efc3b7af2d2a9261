using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Shell;

/// <summary>The result of pressing Tab: the new text before the cursor, and the candidates to list if the text is ambiguous.</summary>
internal sealed record Completion(string Text, IReadOnlyList<string> Choices);

/// <summary>Completes commands, options and znode paths.</summary>
internal sealed class Completer(Invocation call, CoordinationClient client, CommandTree tree)
{
    public async Task<Completion> CompleteAsync(string text, CancellationToken cancellationToken)
    {
        List<ShellWord> words = ShellWords.Split(text);
        ShellWord word = words is [.., var last] && last.End == text.Length ? last : new("", text.Length, text.Length, IsOpen: false);
        Command command = tree.Root;
        bool isCommandNext = true;
        foreach (ShellWord before in words.Where(w => w.Start < word.Start && w is not { Start: 0, Text: "help" }))
        {
            Command? subcommand = isCommandNext ? command.Subcommands.FirstOrDefault(c => c.Name == before.Text) : null;
            (command, isCommandNext) = (subcommand ?? command, subcommand is not null);
        }

        if (word.Text.StartsWith('-'))
            return Choose(text, word, "", [.. command.Options.Select(static option => option.Name), "--help", "--json"], " ");
        if (isCommandNext && command.Subcommands.Count > 0 && !word.Text.Contains('/'))
        {
            IEnumerable<string> names = command.Subcommands.Select(static c => c.Name).Where(ShellSession.IsAvailable);
            return Choose(text, word, "", command == tree.Root ? names.Concat(ShellSession.BuiltInCommands) : names, " ");
        }

        return await CompletePathAsync(text, word, cancellationToken);
    }

    private static Completion Choose(string text, ShellWord word, string parent, IEnumerable<string> names, string ending)
    {
        string typed = word.Text[parent.Length..];
        string[] matches = [.. names.Where(name => name.StartsWith(typed, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];
        if (matches.Length == 0)
            return new(text, []);

        string common = matches[0][..matches[0].AsSpan().CommonPrefixLength(matches[^1])];
        string completed = text[..word.Start] + ShellWords.Escape(parent + common);
        return matches.Length == 1 ? new(completed + ending, []) : common == typed ? new(text, matches) : new(completed, []);
    }

    private async Task<Completion> CompletePathAsync(string text, ShellWord word, CancellationToken cancellationToken)
    {
        try
        {
            string parent = word.Text[..(word.Text.LastIndexOf('/') + 1)];
            ZnodePath path = call.ResolvePath(parent + ".");
            string[] names =
            [
                .. (await client.GetChildrenAsync(path, cancellationToken))
                    .Names.Where(n => n.StartsWith(word.Text[parent.Length..], StringComparison.Ordinal)),
            ];
            bool hasChildren = names is [var only] && await client.ExistsAsync(path / only, cancellationToken) is { NumChildren: > 0 };
            return Choose(text, word, parent, names, hasChildren ? "/" : " ");
        }
        catch (Exception e) when (e is CoordinationException or CliException)
        {
            return new(text, []);
        }
    }
}
