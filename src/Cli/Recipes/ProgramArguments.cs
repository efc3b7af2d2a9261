using System.Diagnostics;

namespace Coordination.Cli.Recipes;

/// <summary>
/// Builds a command line that delivers arguments to a program unchanged. Batch files on Windows need special quoting, because cmd.exe
/// parses their arguments.
/// </summary>
internal static class ProgramArguments
{
    /// <summary>Returns how to start the program, or throws if an argument cannot reach it unchanged.</summary>
    public static ProcessStartInfo ToStartInfo(string program, string[] arguments)
    {
        if (!OperatingSystem.IsWindows() || Path.GetExtension(program).ToUpperInvariant() is not (".BAT" or ".CMD"))
            return new(program, arguments);

        // These characters cannot be escaped for cmd.exe. The error message omits the argument, which may be a secret.
        string[] words = [program, .. arguments];
        if (Array.FindIndex(words, static word => word.AsSpan().ContainsAny("\"%\r\n")) is >= 0 and int index)
        {
            throw CliException.Usage(
                $"Cannot run the batch file {program}, because cmd.exe would reinterpret the double quote, percent sign or line break in "
                + $"{(index == 0 ? "its path" : Invariant($"argument {index}"))}. Pass the value in an environment variable, or run an .exe file.");
        }

        // /d skips AutoRun commands, /v:off makes '!' an ordinary character, and /s removes only the outer quotes.
        return new(Path.Combine(Environment.SystemDirectory, "cmd.exe"), $"/d /v:off /s /c \"{string.Join(' ', words.Select(Quote))}\"");
    }

    // Double trailing backslashes, so that a program that the batch file calls does not read them as escaping the closing quote.
    private static string Quote(string word) =>
        word.Length > 0 && word.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or ':' or '/' or '\\' or '+')
            ? word
            : $"\"{word}{word[word.TrimEnd('\\').Length..]}\"";
}
