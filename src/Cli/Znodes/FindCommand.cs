using System.CommandLine;
using System.Text;
using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class FindCommand : CliCommand
{
    private readonly Argument<string?> _path = ZnodeOptions.OptionalPath();
    private readonly Argument<string?> _text =
        new("text") { Description = "Text to find in names or values.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string> _name =
        new("--name") { Description = "Text in the name, or a whole name with * and ?.", HelpName = "text" };
    private readonly Option<string> _value = new("--value") { Description = "Text in the value.", HelpName = "text" };
    private readonly Option<bool> _regex = ZnodeOptions.Flag("--regex", "Treat each text as a regular expression.");
    private readonly Option<bool> _ignoreCase = ZnodeOptions.Flag("--ignore-case", "Ignore case.", "-i");
    private readonly Option<int?> _depth = ZnodeOptions.Depth();

    public FindCommand()
        : base(
            "find",
            "Find znodes by name or value.",
            "coordination find /app db1.internal",
            "coordination find / --name \"*.json\" --value timeout") =>
        AddAll(_path, _text, _name, _value, _regex, _ignoreCase, _depth);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        (string start, string? text) = (call.Get(_path) ?? ".", call.Get(_text));
        if ((text ?? call.Get(_name) ?? call.Get(_value)) is null && start is not (['/', ..] or "." or ".."))
            (start, text) = (".", start);

        ZnodePath root = call.ResolvePath(start);
        (Regex? name, Regex? value) = (Pattern(call, call.Get(_name), isName: true), Pattern(call, call.Get(_value), isName: false));
        (Regex? inName, Regex? inValue) = (Pattern(call, text, isName: true), Pattern(call, text, isName: false));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        var options = new WalkOptions { MaxDepth = call.Get(_depth), ReadData = (value ?? inValue) is not null, AllowUnreadable = true };
        List<ZnodePath> found = [];
        List<WalkedZnode> unreadable = [];
        using (ProgressLine progress = call.Output.Progress("Searching"))
        {
            await foreach (WalkedZnode znode in SubtreeWalker.WalkAsync(client, root, options, cancellationToken))
            {
                progress.Advance();
                string content = Encoding.UTF8.GetString(znode.Data.Span);
                if (name?.IsMatch(znode.Path.Name) != false && value?.IsMatch(content) != false
                    && (inName is null || inName.IsMatch(znode.Path.Name) || inValue!.IsMatch(content)))
                {
                    found.Add(znode.Path);
                }

                if (!znode.IsReadable)
                    unreadable.Add(znode);
            }
        }

        found.Sort(SubtreeWalker.TreeOrder);
        call.Output.Result(found, found.Select(static path => path.Value));
        return ZnodeOptions.ReportUnreadable(unreadable);
    }

    private Regex? Pattern(Invocation call, string? text, bool isName)
    {
        if (text is null)
            return null;

        string pattern = call.Get(_regex) ? text
            : isName && text.AsSpan().ContainsAny('*', '?') ? $"^{string.Concat(text.Select(Wildcard))}$"
            : Regex.Escape(text);
        RegexOptions options = RegexOptions.CultureInvariant | (call.Get(_ignoreCase) ? RegexOptions.IgnoreCase : RegexOptions.None);
        try
        {
            return new(pattern, options, TimeSpan.FromSeconds(10));
        }
        catch (RegexParseException e)
        {
            throw CliException.Usage($"The regular expression is invalid. {e.Message}", e);
        }

        static string Wildcard(char c) => c switch { '*' => ".*", '?' => ".", _ => Regex.Escape(c.ToString()) };
    }
}
