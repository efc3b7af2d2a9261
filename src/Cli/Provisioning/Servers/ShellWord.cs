namespace Coordination.Cli.Servers;

/// <summary>Quotes arguments in the command lines that the tool suggests to the user.</summary>
internal static class ShellWord
{
    /// <summary>Quotes a value unless a shell reads it as one literal word. On Windows the quoting is PowerShell's.</summary>
    public static string Quote(string value)
    {
        bool windows = OperatingSystem.IsWindows();
        return value.Length > 0 && value.All(c => char.IsLetterOrDigit(c) || c is '/' or '.' or '_' or '-' or ':' || (windows && c == '\\'))
            ? value
            : $"'{value.Replace("'", windows ? "''" : @"'\''", StringComparison.Ordinal)}'";
    }
}
