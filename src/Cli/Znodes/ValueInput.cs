using System.CommandLine;
using System.Text;

namespace Coordination.Cli.Znodes;

/// <summary>The ways in which <c>set</c> and <c>create</c> receive a value: as an argument, from a file or from standard input.</summary>
internal sealed class ValueInput
{
    private readonly Argument<string?> _value = new("value")
    {
        Description = "The value as text, or - to read standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _file = new("--file", "-f") { Description = "Store the exact bytes of this file.", HelpName = "file" };
    private readonly Option<bool> _text = ZnodeOptions.Flag("--text", "Convert the file or input to UTF-8 without a byte-order mark.");
    private readonly Option<bool> _base64 = ZnodeOptions.Flag("--base64", "Decode the value from Base64.");
    private readonly Option<bool> _int64 = ZnodeOptions.Flag("--int64", "Store the value as an 8-byte binary number, as a counter does.");
    private readonly Option<bool> _int32 = ZnodeOptions.Flag("--int32", "Store the value as a 4-byte binary number, as a shared count does.");

    public Symbol[] Symbols => [_value, _file, _text, _base64, _int64, _int32];

    public bool IsBase64(Invocation call) => call.Get(_base64);

    public bool IsNumber(Invocation call) => call.Get(_int64) || call.Get(_int32);

    /// <summary>Converts text to the format that the options select.</summary>
    public byte[] Encode(Invocation call, string text)
    {
        ZnodeOptions.RejectCombination(call, _base64, _int64, _int32);
        if (IsNumber(call))
            return BinaryNumber.Encode(text, call.Get(_int64) ? sizeof(long) : sizeof(int));
        return IsBase64(call) ? FromBase64(text) : Encoding.UTF8.GetBytes(text);
    }

    /// <summary>Returns the value, or null if the command line names none.</summary>
    public async Task<byte[]?> ReadAsync(Invocation call, CancellationToken cancellationToken)
    {
        string? value = call.Get(_value);
        if (value is not null && call.Get(_file) is not null)
            throw CliException.Usage("Give either a value or --file, not both.");
        if ((value == "-" ? value : call.Get(_file)) is { } file)
            return await ReadFileAsync(call, file, cancellationToken);

        InputFile.RequireReadableArgument(value);
        return value is null ? null : Encode(call, value);
    }

    public async Task<byte[]> ReadFileAsync(Invocation call, string file, CancellationToken cancellationToken)
    {
        if (file == "-" && call.InShell)
            throw CliException.Usage("The shell reads its commands from standard input. Give the value as an argument or with --file.");

        // With --text or --base64, the input can be four times as large as the decoded value. The client checks the decoded size later.
        bool isEncoded = call.Get(_text) || IsBase64(call) || IsNumber(call);
        long limit = (await call.Connection.GetSettingsAsync(cancellationToken)).RequestLimit * (isEncoded ? 4L : 1);
        byte[] bytes = await InputFile.ReadAsync(call.Terminal, file, (int)Math.Min(limit, InputFile.DefaultLimit), cancellationToken);
        string name = InputFile.NameOf(file);
        if (isEncoded)
            return Encode(call, InputFile.Decode(bytes, name));
        if (bytes is [0xef, 0xbb, 0xbf, ..] or [0xff, 0xfe, ..] or [0xfe, 0xff, ..])
            call.Output.Warning($"{name} starts with a byte-order mark, which is stored too. To store plain UTF-8, pass --text.");
        return bytes;
    }

    public static byte[] FromBase64(string text)
    {
        try
        {
            return Convert.FromBase64String(text);
        }
        catch (FormatException e)
        {
            throw CliException.Usage("The value is not valid Base64.", e);
        }
    }
}
