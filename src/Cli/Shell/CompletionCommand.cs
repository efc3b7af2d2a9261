using System.CommandLine;
using System.CommandLine.Completions;
using System.Text;

namespace Coordination.Cli.Shell;

/// <summary>Prints a completion script. The script asks the tool for each completion, so it stays correct after an update.</summary>
internal sealed class CompletionCommand : CliCommand
{
    private const string Bash = """
        _coordination() {
            mapfile -t COMPREPLY < <(coordination completion bash --line "${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
        }
        complete -o default -F _coordination coordination
        """;

    private const string Zsh = """
        #compdef coordination
        _coordination() {
            local -a choices=(${(f)"$(coordination completion zsh --line "${words[1,CURRENT-1]} $PREFIX" 2>/dev/null)"})
            if (( $#choices )); then compadd -a choices; else _files; fi
        }
        if [[ $funcstack[1] == _coordination ]]; then _coordination "$@"; else compdef _coordination coordination; fi
        """;

    private const string PowerShell = """
        Register-ArgumentCompleter -Native -CommandName coordination -ScriptBlock {
            param($word, $command, $cursor)
            $length = $cursor - $command.Extent.StartOffset
            $line = $command.Extent.Text.PadRight($length).Substring(0, $length)
            coordination completion powershell --line $line 2>$null |
                ForEach-Object { [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_) }
        }
        """;

    private readonly Argument<string> _shell = new("shell") { Description = "bash, zsh or powershell." };
    private readonly Option<string> _line = new("--line") { Description = "Complete this command line instead.", Hidden = true };

    public CompletionCommand()
        : base("completion", "Print a completion script for bash, zsh or PowerShell.", "coordination completion bash") => AddAll(_shell, _line);

    public override bool UsesConnection => false;

    public override string Remarks => """
        Add one line to your shell's startup file:
          ~/.bashrc                 eval "$(coordination completion bash)"
          ~/.zshrc, after compinit  eval "$(coordination completion zsh)"
          $PROFILE                  coordination completion powershell | Out-String | Invoke-Expression
        """;

    public override Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string script = call.Get(_shell).ToUpperInvariant() switch
        {
            "BASH" => Bash,
            "ZSH" => Zsh,
            "POWERSHELL" or "PWSH" => PowerShell,
            _ => throw CliException.Usage($"There is no completion for '{call.Get(_shell)}'. Choose bash, zsh or powershell."),
        };
        if (call.Get(_line) is { } line)
        {
            call.Output.Bytes(Encoding.UTF8.GetBytes(string.Concat(Complete(line, call).Select(static choice => choice + "\n"))));
        }
        else if (call.Json)
        {
            call.Output.Json(new { Script = script });
        }
        else
        {
            // Always write LF line endings, because Bash does not accept CRLF, even on Windows.
            call.Output.Bytes(Encoding.UTF8.GetBytes(script.ReplaceLineEndings("\n") + "\n"));
        }

        return Task.FromResult(ExitCodes.Success);
    }

    /// <summary>Returns the completions for the last word, without connecting. If there are none, the shell completes file names.</summary>
    private static IEnumerable<string> Complete(string line, Invocation call)
    {
        List<ShellWord> words = ShellWords.Split(line);
        if (words is not [.., var last] || last.End < line.Length)
            words.Add(new("", line.Length, line.Length, IsOpen: false));
        string typed = words[^1].Text;
        string[] before = [.. words.Skip(1).SkipLast(1).Select(static word => word.Text)];
        if (before.Contains("--"))
            return [];

        var tree = new CommandTree();
        (Command command, Option? awaitsValue, bool isCommandNext) = (tree.Root, null, true);
        foreach (string word in before is ["help", .. var rest] ? rest : before)
        {
            if (awaitsValue is not null)
                awaitsValue = null;
            else if (word.StartsWith('-'))
                awaitsValue = Typos.OptionsOf(command).FirstOrDefault(o => o.Arity.MinimumNumberOfValues > 0 && (o.Name == word || o.Aliases.Contains(word)));
            else if (isCommandNext && command.Subcommands.FirstOrDefault(child => child.Name == word) is { } subcommand)
                command = subcommand;
            else
                isCommandNext = false;
        }

        IEnumerable<Option> refused = command is CliCommand { UsesConnection: false } ? tree.Connection.All : [];
        IEnumerable<string> choices = awaitsValue switch
        {
            { Name: "--context" } => new ContextStore(call.Terminal).Names,
            { Name: "--auth" } => ["digest", "kerberos", "sasl"],
            not null => awaitsValue.GetCompletions(CompletionContext.Empty).Select(static item => item.Label),
            _ when typed.StartsWith('-') => Typos.OptionsOf(command).Except(refused).Where(static o => !o.Hidden).Select(static o => o.Name),
            _ when !isCommandNext => [],
            _ when command is CompletionCommand => ["bash", "powershell", "zsh"],
            _ when before is ["context", "use" or "show" or "rm"] => new ContextStore(call.Terminal).Names,
            _ => command.Subcommands.Select(static child => child.Name),
        };
        return choices.Where(choice => choice.StartsWith(typed, StringComparison.Ordinal)).Order(StringComparer.Ordinal);
    }
}
