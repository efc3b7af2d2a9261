namespace Coordination.Server.Runtime.Clients;

/// <summary>Recognizes and answers four-letter commands. A command is the first four bytes of a connection, as a big-endian integer.</summary>
internal interface IFourLetterCommands
{
    /// <summary>Whether the first four bytes of a connection are a command instead of a frame length.</summary>
    bool IsCommand(int word);

    /// <summary>How many bytes must arrive before the command can be answered: 4, or 12 if it has an argument.</summary>
    int LengthOf(int word);

    /// <summary>Whether the answer needs the result of <see cref="CollectStatistics"/>.</summary>
    bool NeedsStatistics(int word);

    /// <summary>Collects disk and process statistics. It can block, so it runs outside the event loop.</summary>
    object CollectStatistics();

    /// <summary>Returns the answer in pieces, which the event loop enumerates over several iterations.</summary>
    /// <param name="argument">The eight bytes after the command, or 0 if it has no argument.</param>
    /// <param name="client">The connection that sent the command.</param>
    /// <param name="statistics">The result of <see cref="CollectStatistics"/>, or null if the command does not need it.</param>
    IEnumerable<string> Response(int word, long argument, ConnectedClient client, ClientTraffic traffic, object? statistics);
}
