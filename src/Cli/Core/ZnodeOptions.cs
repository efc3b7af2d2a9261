using System.CommandLine;
using System.Globalization;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli;

internal static class ZnodeOptions
{
    public static Argument<string> Path() => new("path") { Description = "The znode." };

    /// <summary>Creates an optional path argument, which defaults to the root or, in the shell, to the current path.</summary>
    public static Argument<string?> OptionalPath() =>
        new("path") { Description = "The znode. The default is /.", Arity = ArgumentArity.ZeroOrOne };

    /// <summary>Creates a flag that never takes the next word as its value.</summary>
    public static Option<bool> Flag(string name, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, Arity = ArgumentArity.Zero };

    public static Option<int?> Number(string name, string description, int minimum, params string[] aliases) => new(name, aliases)
    {
        Description = description,
        HelpName = "n",
        CustomParser = result =>
        {
            if (int.TryParse(result.Tokens[0].Value, CultureInfo.InvariantCulture, out int number) && number >= minimum)
                return number;
            result.AddError(Invariant($"{name} needs a whole number of at least {minimum}, but is '{result.Tokens[0].Value}'."));
            return null;
        },
    };

    public static Option<int?> Depth() => Number("--depth", "The number of levels to read under the path. The default is all.", 0, "-d");

    public static Option<int?> IfVersion() => Number("--if-version", "Fail unless the znode has this version.", 0);

    public static void RejectCombination(Invocation call, params Option[] options)
    {
        if (options.Where(option => call.Parsed.GetResult(option) is { Implicit: false }).ToArray() is [var first, var second, ..])
            throw CliException.Usage($"{first.Name} cannot be combined with {second.Name}.");
    }

    /// <summary>Reports the znodes that the client was not permitted to read, and returns the command's exit code.</summary>
    public static int ReportUnreadable(IEnumerable<WalkedZnode> znodes)
    {
        // A kept ACL has no value, so the result is complete without it.
        string[] paths = [.. from znode in znodes where !znode.IsReadable && !KeptAclPaths.Contains(znode.Path) select znode.Path.Value];
        return paths.Length == 0
            ? ExitCodes.Success
            : throw new CliException(
                ExitCodes.AccessDenied, $"The result is incomplete. Access is denied to {Formats.Count(paths.Length, "znode")}: {Some(paths)}.");
    }

    /// <summary>Lists the first few paths for a message.</summary>
    public static string Some(IReadOnlyCollection<string> paths) => Quantities.Some(paths);
}
